// Command cloudnative-pg is what of CloudNativePG carries a password from a Secret into PostgreSQL, in its own code.
// Its own program wants to start PostgreSQL in pods, for which there are no nodes here: this one takes a server that
// runs already.
//
//	cloudnative-pg operator                     what runs as the Deployment cnpg-controller-manager
//	cloudnative-pg instance NAMESPACE CLUSTER   what runs beside PostgreSQL in the first pod of that Cluster
//
// Either can be away while the other works, as in a cluster. Both find the API server by KUBECONFIG and listen nowhere.
// The instance finds PostgreSQL by PGHOST, the folder of its socket, and PGPORT.
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"time"

	"github.com/cloudnative-pg/machinery/pkg/log"
	corev1 "k8s.io/api/core/v1"
	kubescheme "k8s.io/client-go/kubernetes/scheme"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/manager"
	metrics "sigs.k8s.io/controller-runtime/pkg/metrics/server"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	apiv1 "github.com/cloudnative-pg/cloudnative-pg/api/v1"
	"github.com/cloudnative-pg/cloudnative-pg/internal/cnpi/plugin/repository"
	operator "github.com/cloudnative-pg/cloudnative-pg/internal/controller"
	instance "github.com/cloudnative-pg/cloudnative-pg/internal/management/controller"
	"github.com/cloudnative-pg/cloudnative-pg/internal/management/controller/roles"
	webhookv1 "github.com/cloudnative-pg/cloudnative-pg/internal/webhook/v1"
	"github.com/cloudnative-pg/cloudnative-pg/pkg/certs"
	"github.com/cloudnative-pg/cloudnative-pg/pkg/management/postgres"
	"github.com/cloudnative-pg/cloudnative-pg/pkg/utils"
)

func main() {
	log.SetLogLevel(log.InfoLevelString)
	(&log.Flags{}).ConfigureLogging()
	if err := run(ctrl.SetupSignalHandler(), os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func run(ctx context.Context, args []string) error {
	mgr, err := newManager()
	if err != nil {
		return err
	}
	switch {
	case len(args) == 1 && args[0] == "operator":
		err = addOperator(ctx, mgr)
	case len(args) == 3 && args[0] == "instance":
		err = addInstance(mgr, client.ObjectKey{Namespace: args[1], Name: args[2]})
	default:
		err = errors.New("usage: cloudnative-pg operator, or cloudnative-pg instance NAMESPACE CLUSTER")
	}
	if err != nil {
		return err
	}
	return mgr.Start(ctx)
}

func newManager() (manager.Manager, error) {
	scheme := kubescheme.Scheme
	if err := apiv1.AddToScheme(scheme); err != nil {
		return nil, err
	}
	config, err := ctrl.GetConfig()
	if err != nil {
		return nil, err
	}
	// Secrets are read from the API server, as CloudNativePG's instances do: a remembered one may be older than the
	// status that tells the instance to look at it.
	uncached := &client.CacheOptions{DisableFor: []client.Object{&corev1.Secret{}}}
	return ctrl.NewManager(config, ctrl.Options{
		Scheme:  scheme,
		Metrics: metrics.Options{BindAddress: "0"},
		Client:  client.Options{Cache: uncached},
	})
}

// addOperator has Clusters and DatabaseRoles watched, and the Secrets that they name.
func addOperator(ctx context.Context, mgr manager.Manager) error {
	if err := offerProgram(); err != nil {
		return err
	}
	discovery, err := utils.GetDiscoveryClient()
	if err != nil {
		return err
	}
	pair, err := certs.GenerateSelfSignedClientCertificate("cloudnative-pg")
	if err != nil {
		return err
	}
	certificate, err := pair.TLSCertificate()
	if err != nil {
		return err
	}
	clusters := operator.NewClusterReconciler(
		mgr, discovery, repository.New(), nil, &certificate, webhookv1.NewClusterAdmissionGuard())
	databaseRoles := &operator.DatabaseRoleReconciler{Client: mgr.GetClient(), Scheme: mgr.GetScheme()}
	return errors.Join(clusters.SetupWithManager(ctx, mgr, 1), databaseRoles.SetupWithManager(mgr, 1))
}

// offerProgram puts something in the place of the program that the operator would give to its pods: it refuses to work
// without one, and looks below the folder that it runs in.
func offerProgram() error {
	if err := os.MkdirAll("operator", 0o755); err != nil {
		return err
	}
	if err := os.WriteFile(filepath.Join("operator", "manager_"+runtime.GOARCH), nil, 0o644); err != nil {
		return err
	}
	return utils.DetectAvailableArchitectures()
}

// addInstance has the roles of one Cluster set in PostgreSQL, as its primary does.
func addInstance(mgr manager.Manager, key client.ObjectKey) error {
	server := postgres.NewInstance().
		WithNamespace(key.Namespace).WithClusterName(key.Name).WithPodName(key.Name + "-1")
	reconcileRoles := func(ctx context.Context, request reconcile.Request) (reconcile.Result, error) {
		if request.NamespacedName != key {
			return reconcile.Result{}, nil
		}
		var cluster apiv1.Cluster
		if err := mgr.GetClient().Get(ctx, key, &cluster); err != nil {
			return reconcile.Result{}, client.IgnoreNotFound(err)
		}
		// The same wait as in its own code, from which this function is an extract (InstanceReconciler.Reconcile).
		if server.IsReady() != nil {
			return reconcile.Result{RequeueAfter: time.Second}, nil
		}
		if cluster.Status.CurrentPrimary != server.GetPodName() {
			return reconcile.Result{}, becomePrimary(ctx, mgr.GetClient(), &cluster, server.GetPodName())
		}
		return roles.Reconcile(ctx, server, &cluster, mgr.GetClient())
	}
	return errors.Join(
		ctrl.NewControllerManagedBy(mgr).
			For(&apiv1.Cluster{}).Named("instance-cluster").Complete(reconcile.Func(reconcileRoles)),
		mgr.Add(roles.NewRoleSynchronizer(server, mgr.GetClient())),
		instance.NewDatabaseRoleReconciler(mgr, server).SetupWithManager(mgr),
	)
}

// becomePrimary says that this instance is the primary, once the operator wants it to be.
func becomePrimary(ctx context.Context, c client.Client, cluster *apiv1.Cluster, name string) error {
	if cluster.Status.TargetPrimary != name {
		return nil
	}
	before := cluster.DeepCopy()
	cluster.Status.CurrentPrimary = name
	return c.Status().Patch(ctx, cluster, client.MergeFrom(before))
}

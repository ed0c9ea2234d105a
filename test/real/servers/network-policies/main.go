// Runs kube-router's NetworkPolicy controller, without its router and its proxy. It takes kube-router's flags.
package main

import (
	"log"
	"sync"

	"github.com/cloudnativelabs/kube-router/v2/pkg/controllers/netpol"
	"github.com/cloudnativelabs/kube-router/v2/pkg/healthcheck"
	"github.com/cloudnativelabs/kube-router/v2/pkg/options"
	"github.com/spf13/pflag"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/informers"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/tools/cache"
	"k8s.io/client-go/tools/clientcmd"
)

func main() {
	config := options.NewKubeRouterConfig()
	config.AddFlags(pflag.CommandLine)
	pflag.Parse()
	controller, err := newController(config)
	if err != nil {
		log.Fatal(err)
	}
	// The controller blocks unless something receives its heartbeats.
	heartbeats := make(chan *healthcheck.ControllerHeartbeat)
	go func() {
		for range heartbeats {
		}
	}()
	controller.Run(heartbeats, wait.NeverStop, new(sync.WaitGroup))
}

func newController(config *options.KubeRouterConfig) (*netpol.NetworkPolicyController, error) {
	access, err := clientcmd.BuildConfigFromFlags(config.Master, config.Kubeconfig)
	if err != nil {
		return nil, err
	}
	iptables, ipsets, err := netpol.NewIPTablesHandlers(config)
	if err != nil {
		return nil, err
	}
	api := kubernetes.NewForConfigOrDie(access)
	shared := informers.NewSharedInformerFactory(api, 0)
	core := shared.Core().V1()
	pods, namespaces, policies := core.Pods().Informer(), core.Namespaces().Informer(), shared.Networking().V1().NetworkPolicies().Informer()
	controller, err := netpol.NewNetworkPolicyController(api, config, pods, policies, namespaces, new(sync.Mutex), iptables, ipsets)
	if err != nil {
		return nil, err
	}
	for informer, handler := range map[cache.SharedIndexInformer]cache.ResourceEventHandler{
		pods:       controller.PodEventHandler,
		namespaces: controller.NamespaceEventHandler,
		policies:   controller.NetworkPolicyEventHandler,
	} {
		if _, err := informer.AddEventHandler(handler); err != nil {
			return nil, err
		}
	}
	shared.Start(wait.NeverStop)
	shared.WaitForCacheSync(wait.NeverStop)
	return controller, nil
}

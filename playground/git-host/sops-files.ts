/** The homelab's SOPS files. Their values are made up, and their age keys were discarded, so nothing can decrypt them. */

export const talosRecipient = 'age1pdpqde6gm48vk7s2yncwuu9t5eh8gk2fa3jz625ckc4npyy3lezqtlew9w';

/** The files that a person applies. */
export const bootstrapFiles: Readonly<Record<string, string>> = {
  'bootstrap/sops-age.sops.yaml': `apiVersion: v1
kind: Secret
metadata:
  name: sops-age
  namespace: flux-system
stringData:
  age.agekey: ENC[AES256_GCM,data:/wsuMPv6SRI7fjsCj77WIXM=,iv:oAlRzx4xFJAILP90sAb0XC1l6AKvdDL2On9YQTwpwuA=,tag:vVs8ZCTuh3Z+zqDf9+BhgQ==,type:str]
sops:
  age:
    - enc: |
        -----BEGIN AGE ENCRYPTED FILE-----
        YWdlLWVuY3J5cHRpb24ub3JnL3YxCi0+IFgyNTUxOSBzTWJiOVhNK1FCOEQ2NTNL
        RU5uNDFCSlNuUFpDanNhc1NhemhnREtHeEhZCjl1d09LdDFuOFFIS1p1Qm9MUGsx
        S1F1Wk5Ib2tNRnoxUVV5dFI3K3lWYjAKLS0tIGMwdmwvZ2F6Y2xnTnkrMVREc2VM
        RmdpS3diUy90d3hMNlNsdGYwWmhHYkkKQSM3GalMX0FOfEc+hJY7oFLWcpWtvpUt
        86uY1qxax1ubcBRh3FLeyWs+j3jv4gBYT00tQRWa8hPvf1fCGGImlA==
        -----END AGE ENCRYPTED FILE-----
      recipient: age1sx496naeqajucccymcx4c74qlusd9ufywj09rqkesx5rzq89fyvsv7rwgg
  encrypted_regex: ^(data|stringData)$
  lastmodified: "2026-03-14T09:30:00Z"
  mac: ENC[AES256_GCM,data:RA8mGHHRvICPZqGJORfv43QI5iPWAq+5ANwJWMPuZ2uwur9iQVo0jhzGdTQtj5GOCaefb2B9Wj4HBb3iA9CfdBnypmebUHn2rZW8WBVa/1CqFcsycKDVV5sw93oLibYtepHYQFN/ZuWDtke5rZGBbQMPAnVNx1aW+O3sJNs2+qg=,iv:vFvi2IURwHD2si7dvbbQ+OslWHzkfxXr+J5vyB8YGSI=,tag:FB8SfUNSWV5dWfi4DrmG3g==,type:str]
  mac_only_encrypted: true
  version: 3.13.1
`,
  'bootstrap/github-deploy-key.sops.yaml': `apiVersion: v1
kind: Secret
metadata:
  name: github-deploy-key
  namespace: flux-system
stringData:
  identity: ENC[AES256_GCM,data:P+lIhbrmxsVIu7cKfzCA+mS1hHw=,iv:/5CrHxNPp67qd4tMJxuRfxxnQNRYGJkVc6Rp85WPRl0=,tag:kRQnxDREUObcTbFVSGpw7w==,type:str]
  known_hosts: ENC[AES256_GCM,data:lVc2fFfkiGQab2lsaA1FZfiB,iv:COyqmCxG3WURtf0GKZj8FDfKrPuY8WObVRaxI1zypFA=,tag:c4N4oMBNflxthIp71qvcUw==,type:str]
sops:
  age:
    - enc: |
        -----BEGIN AGE ENCRYPTED FILE-----
        YWdlLWVuY3J5cHRpb24ub3JnL3YxCi0+IFgyNTUxOSBWVWh2c1ZWb0t3bW1PaFRW
        WEFLcXFxbkplUFlLeE5zVFFFYTJUWG5XY0YwCkZJQVN1VkgvbzZhUmJ1SVc4Y21Y
        UTg5TmtaRlp6ckM3end1bHQ2UnJqQWcKLS0tIEpYVzVhTUp6MzNid0tQaXdhMHZZ
        VUpqc3F1VVVCQ25QUXlkTHVJR2NzcVEKRDO9pA3LrI6CWRaW/HJBO1uFqn+ALpGS
        bfdEa97kZWMoX1yBVoFIJvScW62PUYfHro4e33i0bHw9Bqr5/nsKmw==
        -----END AGE ENCRYPTED FILE-----
      recipient: age1sx496naeqajucccymcx4c74qlusd9ufywj09rqkesx5rzq89fyvsv7rwgg
  encrypted_regex: ^(data|stringData)$
  lastmodified: "2026-03-14T09:30:00Z"
  mac: ENC[AES256_GCM,data:AuD445CbYj5Vec9SrCsG6sog5OWQtRTdYKF9kAojwpKHZXaJAhKUp4PSBTzybC+X9a1paAg/0FHVXT0UxE6h54kxqLXAVuPMpMCxFsoeOjhfLE99QM/2Iezl1JU83D5FsQvdlD6wiETciYYIoO2MAkgTNMW4wo6+nbZJx96fgl4=,iv:hUGyyh6Esetdhu3nY0/b6zwUTeyUuygYQ6/1aduStpc=,tag:mzFWhM18qEQkzL3LieIamw==,type:str]
  mac_only_encrypted: true
  version: 3.13.1
`,
  'talos/talsecret.sops.yaml': `cluster:
  id: ENC[AES256_GCM,data:kIWczug7Qw==,iv:BFxcM4jtCNu6QMss+lqeHURSrzcDtWBYsGqhGp/e8c0=,tag:9jpUK7MqEFbPcXkyHfwgeg==,type:str]
  secret: ENC[AES256_GCM,data:+1gQiRdb7g==,iv:43iHvABIL7lrLlC0jOD9xyTJWZEvMjR4LNV4+wvBmbE=,tag:ujJZPnhThLYBTTCKRY/OwQ==,type:str]
secrets:
  bootstraptoken: ENC[AES256_GCM,data:JfeCBVxExw==,iv:gE9dzsaJP3QLHvJ5InkAGS72NlXG3Z5kjaOQKyx2GjY=,tag:WBN+dXKE5i8rwyqTVX54tA==,type:str]
trustdinfo:
  token: ENC[AES256_GCM,data:xMPjCTwgoQ==,iv:2AtM5KDElqQLHJJ6ky0FUGaQg+ByWoViKE84AjGkwzM=,tag:qDdWzjCnO2RceGizybQ3sA==,type:str]
sops:
  age:
    - enc: |
        -----BEGIN AGE ENCRYPTED FILE-----
        YWdlLWVuY3J5cHRpb24ub3JnL3YxCi0+IFgyNTUxOSArQkU4Z3VGOUpsYjY3Mmkx
        V1A0YjdMaGwyWXk2VmszUVJCazJTUnIrTVhZCkRueFpJT3ZqVzBHMXZPNFpyVTYr
        VEkyWDM2S05DV0VCY2UzNW41Q1YwWHcKLS0tIElvUXY4bGNpTXB6TlI0ZnBxd1hH
        RzhjY1ZmTGxwRzBaZXFIa25ScTM3a28KcKhMK0qlEZAT4b/dRGqu42t0NjPBaqhD
        zF8QfzTQO+yTQ21ZRfQI9o+FPEl8Em5L/ZvzVsLwwhGT2OkEfjd7Lw==
        -----END AGE ENCRYPTED FILE-----
      recipient: age1pdpqde6gm48vk7s2yncwuu9t5eh8gk2fa3jz625ckc4npyy3lezqtlew9w
  lastmodified: "2026-03-14T09:30:00Z"
  mac: ENC[AES256_GCM,data:OseXE6eigNtM2WrZC0j9gXhiTA2nOckdSOh18I5kJz4XIrd/QkcmGVCnneW5IDdbapPSte53/70voQK1Crr9D/4akPLgRc2f3GTcpCdfMRrc80NejWXkApJr/lFBVV1G9o/oLQa1ur4IDcOR4fFrjo+TC8PztylxjcejFKSj7Ec=,iv:4++jOkWDe+WnG9NbDf6Z0SjIjdaA2laOMAAxjznDfmI=,tag:IAY6XcPTWAaki7MVZ2trtA==,type:str]
  mac_only_encrypted: true
  unencrypted_suffix: _unencrypted
  version: 3.13.1
`,
};

/** The Cloudflare token of the ClusterIssuer. Flux applies it. */
export const cloudflareToken = `apiVersion: v1
kind: Secret
metadata:
  name: cert-manager-secret
stringData:
  api-token: ENC[AES256_GCM,data:3VpGdUHnMQpnRmrHuwNEFnCYV8acxiWLgZE=,iv:b7bvvYsBJOP5W3aDVZl/bK2ezbjo59HLpbOqWNDjWsc=,tag:rWO8vMRnWxQ88Fx4my0etA==,type:str]
sops:
  age:
    - enc: |
        -----BEGIN AGE ENCRYPTED FILE-----
        YWdlLWVuY3J5cHRpb24ub3JnL3YxCi0+IFgyNTUxOSBDVnRzUEhLdU5WWEdMWk5j
        Wi9DQWFFR0RzL0VvTXBxUlo1dG9sNXBKMEVvCkdTS2pZMTZ0T1A1UElNOWRrbDlC
        Q3llVDdNNU5TSXM5aEpoSGNFZitUWTAKLS0tIDlDVGNLUnVWbXFZL01zVnlEQllH
        K3o1cWZySHZrVWtvdTdhM1JoMlFBZm8K/Tzs0xBRUz5g/AqUvHSc60f9W0yeUAH6
        SSw/CAtYyXriFSz33VsKHSugIYhIDqxgBuquEilkbltLApNBb8D99Q==
        -----END AGE ENCRYPTED FILE-----
      recipient: age1sx496naeqajucccymcx4c74qlusd9ufywj09rqkesx5rzq89fyvsv7rwgg
  encrypted_regex: ^(data|stringData)$
  lastmodified: "2026-03-14T09:30:00Z"
  mac: ENC[AES256_GCM,data:e3UprNuqxZKcQaeKF0t8GTaTVqHLAoLrD5pZNYtMVCjm9MF2zIL0Y1b0vHcXe+eOR/uA1H49jSux5wnQBAIMQILMJ6aj6xL03Z649XRRHQxpjoJiUfndzWtIaccZbGhf030WMUQ6+AHaQnGq/JMzn95m8SR8tLVWt72ShsdEfjk=,iv:yl/kfZs6nJzkcraV3libQ6aec6La7oILkuW+F5PwfyI=,tag:u465J+cDo9qE/KwG7tCXTg==,type:str]
  mac_only_encrypted: true
  version: 3.13.1
`;

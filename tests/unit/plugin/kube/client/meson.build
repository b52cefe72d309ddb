test('kube_client',
     executable('test_kube_client', [ 'authority.cc', 'cluster_test.cc', 'tls_test.cc' ],
                dependencies
                : [ kube_client_dep, openssl_dep, test_dep ]),
     suite
     : 'unit')

peer_lib = static_library('peer', files('fetch.c', 'fork.c', 'hello.c', 'identity.c', 'inlet.c',
                                  'outlet.c', 'peers.c', 'pins.c', 'removal.c', 'source.c', 'tally.c'),
                          include_directories: src)
peer = declare_dependency(link_with: peer_lib, include_directories: src,
                          dependencies: [base, env, conf, state, quorum, member, io, tls])

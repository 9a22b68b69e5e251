quorum_lib = static_library('quorum', files(
  'configuration.c', 'driver.c', 'link.c', 'marks.c', 'membership.c', 'message.c', 'quorum.c', 'read_index.c',
  'receive.c', 'start.c', 'tail.c', 'traffic.c',
), include_directories: src, dependencies: [raft])
quorum = declare_dependency(link_with: quorum_lib, include_directories: src,
                            dependencies: [base, raft])

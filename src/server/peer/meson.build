lib = static_library(folder.underscorify(), files(
  'hello.c',
  'identity.c',
  'peers.c',
  'pins.c',
  'probe.c',
  'receiver.c',
  'removal.c',
  'sender.c',
  'snapshot_recv.c',
  'snapshot_send.c',
  'sniff.c',
  'sources.c',
), kwargs: folder_options)

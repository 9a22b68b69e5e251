lib = static_library(folder.underscorify(), files(
  'backup_report.c',
  'catch_up.c',
  'etcd.c',
  'json_decode.c',
  'json_encode.c',
  'kv_codec.c',
  'message.c',
  'method.c',
  'raft_request.c',
  'scan.c',
  'status.c',
), kwargs: folder_options)

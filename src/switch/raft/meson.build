lib = static_library(folder.underscorify(), files(
  'election.c',
  'follower.c',
  'interim.c',
  'leader.c',
  'proposals.c',
  'reads.c',
  'state.c',
  'transfer.c',
), kwargs: folder_options)

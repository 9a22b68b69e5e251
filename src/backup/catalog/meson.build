lib = static_library(folder.underscorify(), files(
  'catalog.c',
  'cutoff.c',
  'loss.c',
  'newest.c',
  'plan.c',
  'pruned.c',
  'ranges.c',
  'summary.c',
  'target.c',
  'verify.c',
), kwargs: folder_options)

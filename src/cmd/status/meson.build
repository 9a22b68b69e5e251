lib = static_library(folder.underscorify(), files(
  'chart.c',
  'html.c',
  'inspector.c',
  'page.c',
  'sampler.c',
  'sections.c',
  'series.c',
  'site.c',
  'style.c',
  'tracker.c',
  'verdict.c',
), kwargs: folder_options)

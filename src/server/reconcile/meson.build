lib = static_library(folder.underscorify(), files(
  'contacts.c',
  'decide.c',
  'members_file.c',
  'reconciler.c',
  'report.c',
), kwargs: folder_options)

lib = static_library(folder.underscorify(), files(
), kwargs: folder_options)

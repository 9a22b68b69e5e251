cmd_main = files('main/main.c')
executable('moat', cmd_main, dependencies: all_folders)

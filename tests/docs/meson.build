# The documents: what is printed from the code is up to date, and what they say of the code is so.
pages = executable('pages', files('pages.c', 'ctl_options.c'),
  dependencies: [folders['cmd/ctl'], folders['etcd/conf']])
root = meson.project_source_root()
generated = [root / 'docs/reference/flags.md', root / 'man/moat-ctl.1.md']
test('docs/pages', pages, args: generated, protocol: 'tap')
run_target('update-pages', command: [pages, '--write'] + generated)
test('docs/references', find_program('references'), args: root, protocol: 'tap')

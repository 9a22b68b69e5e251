# The checks that could pass for want of finding anything.
test('tools/circles', find_program('circles'), args: meson.project_source_root() / 'tools/check-circles',
  protocol: 'tap')
test('tools/layers', find_program('layers'), args: meson.project_source_root() / 'tools/check-layers',
  protocol: 'tap')
test('tools/runners', find_program('runners'), args: meson.project_source_root(), protocol: 'tap')

test('tools/setup', find_program('./setup'), args: meson.project_source_root(), protocol: 'tap',
  timeout: 120)

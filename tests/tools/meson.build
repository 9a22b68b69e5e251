# The checks that could pass for want of finding anything. They are scripts, so sanitizers add nothing.
root = meson.project_source_root()
script = {'protocol': 'tap', 'suite': 'unsanitized'}
test('tools/circles', find_program('circles'), args: root / 'tools/check-circles', kwargs: script)
test('tools/layers', find_program('layers'), args: root / 'tools/check-layers', kwargs: script)
test('tools/libraries', find_program('./libraries'), args: root, timeout: 120, kwargs: script)
test('tools/runners', find_program('runners'), args: root, kwargs: script)
test('tools/setup', find_program('./setup'), args: root, timeout: 120, kwargs: script)
test('tools/soak', find_program('./soak'), args: root, timeout: 120, kwargs: script)

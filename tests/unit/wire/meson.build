foreach name : [
  'backup_report',
  'catch_up',
  'json_decode',
  'json_encode',
  'kv_codec',
  'message',
  'method',
  'raft_request',
  'scan',
  'status',
]
  test(folder / name,
    executable('test_' + name, name + '.c',
      dependencies: [fixtures['wire'], folders['wire'], cmocka]),
    args: name == 'message' ? files('schema.txt', 'golden.txt', 'verdicts.txt') : [],
    kwargs: tap)
endforeach

test(folder / 'method_rows', find_program('method_rows'), args: meson.project_source_root() / 'src',
  protocol: 'tap', suite: 'unsanitized')

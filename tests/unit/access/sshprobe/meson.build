foreach name : [
  'targets',
]
  test(folder / name,
    executable('test_' + name, name + '.c',
      dependencies: [folders['access/sshprobe'], cmocka]),
    kwargs: tap)
endforeach

foreach name : ['contacts', 'decide', 'members_file', 'report']
  test(folder / name,
    executable('test_' + name, name + '.c', dependencies: [folders[folder], cmocka]),
    kwargs: tap)
endforeach

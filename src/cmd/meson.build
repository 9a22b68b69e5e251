cmd_parts = files('cmd.c', 'complete.c', 'doctor.c', 'etcdutl.c', 'import.c', 'live.c', 'pki.c', 'pki_check.c', 'pki_export.c', 'pki_issue.c', 'pki_revoke.c', 'pki_rotate.c', 'pki_show.c', 'pki_ssh.c',
                  'recover.c', 'relay.c', 'remote.c', 'server.c', 'table.c', 'tunnel.c', 'verify.c', 'visit.c')
cmd_parts += files('hub.c')
cmd_parts += files('hub_ask.c', 'hub_audit.c')
cmd_parts += files('doctor_ssh.c', 'leaks.c')
cmd_parts += files('backup.c', 'import_v2.c', 'stand_in.c')
cmd_files = cmd_parts + files('main.c')
cmd_dependencies = [base, conf, io, kv, store, crypto, pki, ssh, authority, snapshot, doctor, tls, client, cli, tunnel, hub, cfssl, etcdca, ctl, ctl2, app]
executable('moat', cmd_files, include_directories: src, dependencies: cmd_dependencies)

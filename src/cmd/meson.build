cmd_dependencies = [
  base, conf, io, kv, store, crypto, pki, ssh, authority, snapshot, doctor, tls, client, cli,
  tunnel, hub, cfssl, etcdca, ctl, ctl2, app]
cmd_lib = static_library('cmd', files(
  'backup.c',
  'cmd.c',
  'complete.c',
  'doctor.c',
  'doctor_ssh.c',
  'etcdutl.c',
  'gateway.c',
  'grpc_proxy.c',
  'hub.c',
  'hub_ask.c',
  'hub_audit.c',
  'import.c',
  'import_v2.c',
  'leaks.c',
  'live.c',
  'pki.c',
  'pki_check.c',
  'pki_export.c',
  'pki_issue.c',
  'pki_revoke.c',
  'pki_rotate.c',
  'pki_show.c',
  'pki_ssh.c',
  'recover.c',
  'relay.c',
  'remote.c',
  'server.c',
  'stand_in.c',
  'table.c',
  'tunnel.c',
  'verify.c',
  'visit.c',
), include_directories: src, dependencies: cmd_dependencies)
cmd = declare_dependency(link_with: cmd_lib, include_directories: src, dependencies: cmd_dependencies)

cmd_main = files('main.c')
executable('moat', cmd_main, dependencies: cmd)

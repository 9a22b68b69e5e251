# "tools/check timing" builds this program, which needs Valgrind's header. It links the same libraries
# as moat does. Each wrapper calls the real function, and only marks its output as secret or public.
wrapped = []
foreach function : ['secret_eq', 'digest_hmac', 'crypt_r', 'EVP_CipherUpdate', 'EVP_DigestFinal_ex']
  wrapped += '-Wl,--wrap=' + function
endforeach
executable('constant-time', 'main.c', 'mlkem.c', 'packet.c', 'tokens.c', 'macs.c',
  dependencies: [folders['db/authz'], folders['pki/cfssl'], folders['setup/mailbox'], folders['ssh/proto']],
  link_args: wrapped, build_by_default: false)

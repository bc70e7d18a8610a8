package foreign

import (
	"crypto/sha1"
	"encoding/base64"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"shoal/internal/testkit/testenv"
)

// NginxWebDAV starts an nginx that serves dir over WebDAV to one user.
func NginxWebDAV(tb testing.TB, address, dir, username, password string) *Program {
	tb.Helper()
	users := writeConfig(tb, "users", username+":{PLAIN}"+password+"\n")
	config := writeConfig(tb, "nginx.conf", fmt.Sprintf(`daemon off; master_process off; pid nginx.pid; error_log stderr info; events {}
http { access_log off; client_max_body_size 0; client_body_temp_path body; server {
	listen %s; root %q; dav_methods PUT DELETE MKCOL MOVE; auth_basic dav; auth_basic_user_file %q;
} }`, address, dir, users))
	command := exec.Command(testenv.Program(tb, "nginx"), "-p", filepath.Dir(config), "-c", config, "-e", "stderr")
	return Start(tb, command, ListeningProbe(address), startTimeout)
}

// ApacheWebDAV starts an Apache that serves dir over WebDAV to one user, with Debian's modules.
func ApacheWebDAV(tb testing.TB, address, dir, username, password string) *Program {
	tb.Helper()
	program := testenv.Program(tb, "/usr/sbin/apache2")
	hash := sha1.Sum([]byte(password))
	users := writeConfig(tb, "users", username+":{SHA}"+base64.StdEncoding.EncodeToString(hash[:])+"\n")
	var text strings.Builder
	for name := range strings.FieldsSeq("mpm_event auth_basic authn_core authn_file authz_core authz_user dav dav_fs") {
		fmt.Fprintf(&text, "LoadModule %s_module /usr/lib/apache2/modules/mod_%[1]s.so\n", name)
	}
	fmt.Fprintf(&text, `ServerName localhost
Listen %s
PidFile apache.pid
ErrorLog "|/bin/cat"
DefaultRuntimeDir .
DocumentRoot %q
DavLockDB locks
<Location />
	Dav On
	AuthType Basic
	AuthName dav
	AuthUserFile %q
	Require valid-user
</Location>
`, address, dir, users)
	config := writeConfig(tb, "apache.conf", text.String())
	command := exec.Command(program, "-X", "-d", filepath.Dir(config), "-f", config)
	return Start(tb, command, ListeningProbe(address), startTimeout)
}

package foreign

import (
	"fmt"
	"os/exec"
	"path/filepath"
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

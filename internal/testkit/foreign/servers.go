package foreign

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/testenv"
)

// IcecastPassword is the source password of the server that Icecast starts.
const IcecastPassword = "s3cret-source"

const startTimeout = time.Minute

// Icecast starts an Icecast server. To restart it, kill it and call Icecast again.
func Icecast(tb testing.TB, address string) *Program {
	tb.Helper()
	return Start(tb, IcecastCommand(tb, address, 100), ListeningProbe(address), startTimeout)
}

// IcecastCommand changes only the address, the client limit and the paths from Icecast's defaults.
func IcecastCommand(tb testing.TB, address string, maxClients int) *exec.Cmd {
	tb.Helper()
	host, port, _ := net.SplitHostPort(address)
	return exec.Command(testenv.Program(tb, "icecast2"), "-c", writeConfig(tb, "icecast.xml", fmt.Sprintf(`<icecast>
<limits><clients>%d</clients></limits>
<authentication><source-password>%s</source-password></authentication>
<listen-socket><bind-address>%s</bind-address><port>%s</port></listen-socket>
<paths><webroot>/usr/share/icecast2/web</webroot><adminroot>/usr/share/icecast2/admin</adminroot></paths>
<logging><accesslog>-</accesslog><errorlog>-</errorlog><loglevel>1</loglevel></logging>
<security><changeowner><user>nobody</user><group>nogroup</group></changeowner></security>
</icecast>`, maxClients, IcecastPassword, host, port)))
}

// MediaMTX starts MediaMTX and waits until it listens on a TCP address. Unless the lines of YAML in
// config say otherwise, every protocol is off and every path is allowed.
func MediaMTX(tb testing.TB, address, config string) *Program {
	tb.Helper()
	for _, line := range []string{"rtsp: no", "rtmp: no", "hls: no", "webrtc: no", "srt: no", "paths: {all_others: {}}"} {
		if key, _, _ := strings.Cut(line, " "); !strings.Contains("\n"+config, "\n"+key) {
			config += "\n" + line
		}
	}
	cmd := exec.Command(testenv.Program(tb, "mediamtx"), writeConfig(tb, "mediamtx.yml", config))
	cmd.Dir = tb.TempDir()
	cmd.Env = append(os.Environ(), "MTX_MOQ=no") // older versions reject the key in the file
	return Start(tb, cmd, ListeningProbe(address), startTimeout)
}

// NginxRTMP starts the server that NginxRTMPCommand describes.
func NginxRTMP(tb testing.TB, address, recordDir string) *Program {
	tb.Helper()
	return Start(tb, NginxRTMPCommand(tb, address, recordDir), ListeningProbe(address), startTimeout)
}

// NginxRTMPCommand returns an nginx that accepts streams at rtmp://ADDRESS/live/KEY and records each
// connection as KEY-TIME.flv. It drops a publisher that sends no media for 10 s, and logs
// "publish: name='KEY'" for every attempt.
func NginxRTMPCommand(tb testing.TB, address, recordDir string) *exec.Cmd {
	tb.Helper()
	const module = "/usr/lib/nginx/modules/ngx_rtmp_module.so"
	nginx := testenv.Program(tb, "nginx")
	if _, err := os.Stat(module); err != nil {
		testenv.Missing(tb, "libnginx-mod-rtmp is not installed; run make deps")
	}
	config := writeConfig(tb, "nginx.conf", fmt.Sprintf(`load_module %s;
daemon off; master_process off; pid nginx.pid; error_log stderr info; events {}
rtmp { access_log off; server { listen %s; application live {
	live on; drop_idle_publisher 10s; record all; record_unique on; record_path %q;
} } }`, module, address, recordDir))
	return exec.Command(nginx, "-p", filepath.Dir(config), "-c", config, "-e", "stderr")
}

func writeConfig(tb testing.TB, name, text string) string {
	tb.Helper()
	path := filepath.Join(tb.TempDir(), name)
	assert.NoError(tb, os.WriteFile(path, []byte(text), 0o600))
	return path
}

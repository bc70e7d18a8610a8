package app_test

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"testing"

	"shoal/internal/app/apptest"
	"shoal/internal/testkit/assert"
	"shoal/internal/testkit/s3"
)

func TestRestoreFromBucketSetInBrowser(t *testing.T) {
	t.Parallel()
	server := s3.Start(t)
	setting := fmt.Sprintf(`{"endpoint":%q,"bucket":%q,"accessKey":%q,"secretKey":%q,"pathStyle":true}`,
		server.URL(), s3.Bucket, s3.AccessKey, s3.SecretKey)
	cfg := apptest.Config(t)
	old, c := startOldMill(t, cfg)
	c.restart("PUT", "/storage/bucket", setting)
	c.must("POST", "/backups", "", nil)
	other := server.Proxy(func(http.ResponseWriter, *http.Request, http.Handler) { t.Error("the keys went to another server") })
	c.wantError("accessKey", "PUT", "/storage/bucket", `{"endpoint":"`+other+`","bucket":"other","pathStyle":true}`)
	old.Stop()

	newCard := logInAsRoot(t, apptest.Start(t, apptest.Config(t)))
	newCard.restart("PUT", "/storage/bucket", setting)
	newCard.restart("POST", newCard.restorePath(), "")
	wantOldMill(t, newCard.url)

	assert.NoError(t, os.RemoveAll(filepath.Join(cfg.Data, "recordings", ".backups")))
	damaged, _ := startDamaged(t, cfg)
	damaged.unlock(apptest.RootPassword)
	damaged.restart("POST", damaged.restorePath(), "")
	wantOldMill(t, damaged.url)
}

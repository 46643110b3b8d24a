package status

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"crypto/sha256"
	"embed"
	"fmt"
	"net/http"
	"path"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/swimguard/memberlist/internal/httpapi"
)

// dist is built from web/src by `make page-build`.
//
//go:embed web/dist
var dist embed.FS

// contentTypes is used instead of package mime, whose answers depend on the host.
var contentTypes = map[string]string{".html": "text/html", ".js": "text/javascript", ".css": "text/css", ".svg": "image/svg+xml", ".txt": "text/plain"}

type pageFile struct{ plain, zipped []byte }

// pageFiles returns the page's files by name, and compresses them on the first call. It ignores
// errors, because everything is in memory.
var pageFiles = sync.OnceValue(func() map[string]pageFile {
	files := map[string]pageFile{}
	entries, _ := dist.ReadDir("web/dist")
	for _, e := range entries {
		plain, _ := dist.ReadFile("web/dist/" + e.Name())
		var zipped bytes.Buffer
		w := gzip.NewWriter(&zipped)
		w.Write(plain)
		w.Close()
		files[e.Name()] = pageFile{plain, zipped.Bytes()}
	}
	return files
})

// servePage serves GET / and the files that the page loads. Browsers must revalidate their cached
// copies each time.
func servePage(w http.ResponseWriter, r *http.Request) {
	name := cmp.Or(strings.TrimPrefix(r.URL.Path, "/"), "index.html")
	file, ok := pageFiles()[name]
	if !ok {
		httpapi.Fail(w, httpapi.Errorf(http.StatusNotFound, "there is no path %.100q", r.URL.Path))
		return
	}
	body := file.plain
	if acceptsGzip(r) {
		body = file.zipped
		w.Header().Set("Content-Encoding", "gzip")
	}
	w.Header().Set("Content-Type", contentTypes[path.Ext(name)]+"; charset=utf-8")
	w.Header().Set("Cache-Control", "no-cache")
	w.Header().Set("ETag", fmt.Sprintf(`"%.8x"`, sha256.Sum256(body)))
	w.Header().Add("Vary", "Accept-Encoding")
	http.ServeContent(w, r, name, time.Time{}, bytes.NewReader(body))
}

func acceptsGzip(r *http.Request) bool {
	for offer := range strings.SplitSeq(strings.ReplaceAll(r.Header.Get("Accept-Encoding"), " ", ""), ",") {
		if coding, weight, _ := strings.Cut(offer, ";q="); coding == "gzip" {
			q, _ := strconv.ParseFloat(cmp.Or(weight, "1"), 64)
			return q > 0
		}
	}
	return false
}

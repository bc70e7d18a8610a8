package program

import (
	"archive/zip"
	"bytes"
	"errors"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"
)

const (
	zipSignature      = "PK\x03\x04"
	zipEntrySignature = "PK\x01\x02"
	xlsSignature      = "\xd0\xcf\x11\xe0"
	maxArchiveFiles   = 1000
)

var (
	errWorkbook = errors.New("the file is a workbook; in Excel, LibreOffice or Numbers, " +
		"choose File > Save As or Export, select CSV, and import that file")
	errArchive = errors.New("the ZIP file is damaged or has a password; unzip it and import the program inside")
)

// workbookFiles identify the formats of Excel, LibreOffice and Numbers, which are ZIP files too.
var workbookFiles = []string{"xl/workbook.xml", "xl/workbook.bin", "content.xml", "Index/Document.iwa"}

// readArchive reads the programs in a ZIP file, such as Google Calendar's export. An archive may hold
// the same program in several formats, so only the most informative one counts.
func (im *importer) readArchive(data []byte) error {
	// archive/zip reads the whole directory into memory, whatever count the file declares.
	if bytes.Count(data, []byte(zipEntrySignature)) > maxArchiveFiles {
		return fmt.Errorf("the ZIP file holds more than %d files", maxArchiveFiles)
	}
	archive, err := zip.NewReader(bytes.NewReader(data), int64(len(data)))
	if err != nil {
		return errArchive
	}
	if slices.ContainsFunc(archive.File, func(f *zip.File) bool { return slices.Contains(workbookFiles, f.Name) }) {
		return errWorkbook
	}
	remaining := uint64(maxFileBytes)
	extensions := []string{".xml", ".csv", ".tsv", ".ics"} // the most informative format first
	for i, extension := range extensions {
		remaining, err = im.readArchivedFormat(archive, extension, remaining)
		if err != nil {
			return err
		}
		if len(im.Rooms) == 0 {
			continue
		}
		isLessInformative := func(f *zip.File) bool { return hasExtension(f, extensions[i+1:]...) }
		if slices.ContainsFunc(archive.File, isLessInformative) {
			im.note(noteOtherFiles)
		}
		return nil
	}
	if im.defaults.partial && len(im.listed) > 0 {
		return nil
	}
	return errors.New("the ZIP file has no .csv, .ics or schedule XML file with talks")
}

// readArchivedFormat reads the files with one extension, and skips those that are no program. They may
// have budget bytes in all, and it returns what is left of that.
func (im *importer) readArchivedFormat(archive *zip.Reader, extension string, budget uint64) (uint64, error) {
	for _, f := range archive.File {
		if !hasExtension(f, extension) {
			continue
		}
		// Entries can share their compressed data, so that counts too.
		size := max(f.UncompressedSize64, f.CompressedSize64)
		if size > budget {
			return 0, fmt.Errorf("the unzipped files are larger than %d MiB", maxFileBytes>>20)
		}
		budget -= size
		if err := im.readArchived(f); err != nil && !errors.Is(err, errFormat) {
			return 0, fmt.Errorf("%s: %w", cleanText(path.Base(f.Name)), err)
		}
	}
	return budget, nil
}

// hasExtension reports whether a file has one of the extensions, and is neither hidden nor empty.
func hasExtension(f *zip.File, extensions ...string) bool {
	name := strings.ToLower(path.Base(f.Name))
	return !strings.HasPrefix(name, ".") && slices.Contains(extensions, path.Ext(name)) && f.UncompressedSize64 > 0
}

func (im *importer) readArchived(f *zip.File) error {
	r, err := f.Open()
	if err != nil {
		return errArchive
	}
	defer r.Close()
	data, err := io.ReadAll(r) // fails beyond the declared size
	if err != nil {
		return errArchive
	}
	return im.readText(data)
}

package shape

import "time"

// NewUpload holds the metadata of a video to be uploaded.
type NewUpload struct {
	VideoText
	Name      string  `json:"name" rule:"required,line,min=3,max=120"`
	ChannelID int64   `json:"channelId" rule:"required,min=1"`
	Filename  *string `json:"filename" rule:"line,max=255" doc:"Ignored. The format is detected from the file's contents."`
}

// Caption is a video's caption track in one language.
type Caption struct {
	Language  Language  `json:"language"`
	Path      string    `json:"captionPath"`
	FileURL   string    `json:"fileUrl" format:"uri"`
	Automatic bool      `json:"automaticallyGenerated"`
	M3U8      *string   `json:"m3u8Url"`
	UpdatedAt time.Time `json:"updatedAt"`
}

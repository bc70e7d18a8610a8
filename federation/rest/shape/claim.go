package shape

// Claim chooses the first password of an appliance's administrator.
type Claim struct {
	Password string `json:"password" rule:"required,min=8,max=255"`
}

package objectapi

// SetPageBytes sets the maximum size of the objects in a page.
func (s *Server) SetPageBytes(n int) { s.pageBytes = n }

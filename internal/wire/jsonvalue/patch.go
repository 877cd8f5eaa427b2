package jsonvalue

// MergePatch applies a JSON Merge Patch, as RFC 7396 defines it, to a decoded value. It changes the tree.
func MergePatch(tree, patch any) any {
	changes, isObject := patch.(map[string]any)
	if !isObject {
		return patch
	}
	fields, isObject := tree.(map[string]any)
	if !isObject {
		fields = map[string]any{}
	}

	for name, value := range changes {
		if value == nil {
			delete(fields, name)
		} else {
			fields[name] = MergePatch(fields[name], value)
		}
	}
	return fields
}

package connect

// The one plugin, from whose keys tools build their forms.

import (
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	"nyala/configs"
	"nyala/connector/web"
)

const group = "Common"

// isClass accepts the aliases that Connect derives from a class.
func isClass(name string) bool {
	return slices.Contains([]string{class, "NyalaSinkConnector", "NyalaSink"}, name)
}

func checkPlugin(r *http.Request) error {
	if !isClass(r.PathValue("plugin")) {
		return notFound("there is no plugin %q, only %s", r.PathValue("plugin"), class)
	}
	return nil
}

// ServePlugins lists the plugin.
func (s *Server) ServePlugins(w http.ResponseWriter, _ *http.Request) error {
	return web.WriteJSON(w, []object{{"class": class, "type": "sink", "version": s.SharedCluster.Version}})
}

// ServeKeys describes the plugin's keys.
func ServeKeys(w http.ResponseWriter, r *http.Request) error {
	if err := checkPlugin(r); err != nil {
		return err
	}
	var out []object
	for i, k := range keys() {
		out = append(out, describe(i, k))
	}
	return web.WriteJSON(w, out)
}

// ServeValidate reports the errors of a configuration by key.
func (s *Server) ServeValidate(w http.ResponseWriter, r *http.Request) error {
	var config object
	if err := errors.Join(checkPlugin(r), decode(w, r, &config, configExample)); err != nil {
		return err
	}
	name, _ := config["name"].(string)
	_, err := s.submit(r.Context(), name, true, func(configs.Properties) (object, error) { return config, nil })
	wrong, ok := errors.AsType[invalid](err)
	if err != nil && !ok {
		return err
	}
	all := keys()
	known := len(all)
	for _, key := range slices.Sorted(maps.Keys(wrong)) {
		if !slices.ContainsFunc(all, func(k configs.Property) bool { return k.Name == key }) {
			all = append(all, configs.Property{Name: key, Type: "STRING"})
		}
	}
	var list []object
	count := 0
	for i, k := range all {
		value := config[k.Name]
		if value != nil {
			value = fmt.Sprint(value)
			if k.Type == "PASSWORD" || i >= known { // an unknown key may be a password too
				value = "[hidden]"
			}
		}
		count += len(wrong[k.Name])
		list = append(list, object{"definition": describe(i, k), "value": object{
			"name": k.Name, "value": value, "recommended_values": []string{}, "errors": append([]string{}, wrong[k.Name]...),
			"visible": true,
		}})
	}
	return web.WriteJSON(w, object{"name": class, "error_count": count, "groups": []string{group}, "configs": list})
}

// keys leaves out those that continue with a column's name, and those that name a file.
func keys() []configs.Property {
	all := []configs.Property{{Name: "connector.class", Type: "STRING"}, {Name: "tasks.max", Type: "INT"}}
	for _, k := range configs.PropertyKeys() {
		k.Name = strings.Replace(k.Name, "topics_regex", "topics.regex", 1)
		if k.Type != "MAP" && !strings.HasSuffix(k.Name, "_file") {
			all = append(all, k)
		}
	}
	return all
}

func describe(i int, k configs.Property) object {
	importance, text := "MEDIUM", "See "+k.Name+" under connectors[] in Nyala's docs/reference/configuration.md."
	switch k.Name {
	case "name", "table", "topics", "format":
		importance = "HIGH"
	case "connector.class":
		importance, text = "HIGH", "Always "+class+"."
	case "topics.regex":
		text = "A regular expression for complete topic names, instead of topics."
	case "tasks.max":
		importance, text = "LOW", tasksNote+"."
	}
	return object{
		"name": k.Name, "type": k.Type, "required": k.Name == "name" || k.Name == "table", "default_value": nil, "importance": importance,
		"documentation": text, "group": group, "order_in_group": i + 1, "width": "NONE", "display_name": k.Name, "dependents": []string{},
	}
}

/* NetCDF-4 stores a dimension as a dimension scale. If it has no variable, the scale has no values and says
 * so in its NAME. A variable that has a dimension's name but not its coordinates gets a prefix. An unlimited
 * dimension is as long as its longest variable. */
#include "config.h"

#include "conventions.h"
#include "hdf5_file.h"

#include <string.h>

#define NO_VARIABLE "This is a netCDF dimension but not a netCDF variable"
#define NO_COORDINATES "_nc4_non_coord_"

typedef struct walk {
    hdf5_file *file;
    hdf5_set **end, *scales;
    hid_t access;
    const char *wrong;
} walk;

static hdf5_set *add_set(walk *self, const char *path, size_t rank)
{
    array_file *file = &self->file->base;
    hdf5_set *set = array_file_alloc(file, sizeof *set + rank * sizeof *set->axis);
    if (!set)
        return NULL;
    set->name = set->path = array_file_print(file, "%s", path);
    const char *prefix = strstr(path, NO_COORDINATES);
    if (prefix)
        set->name =
            array_file_print(file, "%.*s%s", (int)(prefix - path), path, prefix + strlen(NO_COORDINATES));
    if (!set->name || !set->path)
        return NULL;
    set->rank = rank;
    set->references = "";
    *self->end = set;
    self->end = &set->next;
    return set;
}

static int dimension_id(const attribute *ids, size_t index)
{
    if (index >= ids->count || ids->count > CELL_FILLS_MAX)
        return -1;
    long double id = ids->number[index];
    return id >= 0 && id <= INT32_MAX ? (int)id : -1;
}

static bool read_scale(walk *self, hid_t id, hdf5_set *set)
{
    attribute class = {.name = "CLASS"}, name = {.name = "NAME"}, dimension = {.name = "_Netcdf4Dimid"};
    if (!hdf5_read_attribute(self->file, id, &class))
        return false;
    if (!class.text || strcmp(class.text, "DIMENSION_SCALE") != 0 || !set->rank)
        return true;
    if (!hdf5_read_attribute(self->file, id, &name) || !hdf5_read_attribute(self->file, id, &dimension) ||
        H5Rcreate(&set->reference, id, ".", H5R_OBJECT, -1) < 0)
        return false;
    set->axis[0].reference = set->reference;
    set->size = set->axis[0].stored;
    set->dimension = dimension_id(&dimension, 0);
    set->has_no_values = name.text && strstr(name.text, NO_VARIABLE);
    self->file->is_netcdf |= set->has_no_values || dimension.count;
    if (!set->is_alias) {
        set->next_scale = self->scales;
        self->scales = set;
    }
    return true;
}

static bool read_axes(walk *self, hid_t id, hdf5_set *set)
{
    attribute ids = {.name = "_Netcdf4Coordinates"}, labels = {.name = "DIMENSION_LABELS"};
    if (!hdf5_read_attribute(self->file, id, &ids) || !hdf5_read_attribute(self->file, id, &labels))
        return false;
    char *rest = (char *)labels.text;
    for (size_t a = 0; a < set->rank; a++) {
        set->axis[a].dimension = dimension_id(&ids, a);
        set->axis[a].label = strsep(&rest, "\n");
    }
    return hdf5_read_scales(id, set) && read_scale(self, id, set);
}

static bool read_references(hdf5_file *file, hid_t id, hdf5_set *set)
{
    for (const char *const *name = conventions_references; *name && set->references; name++) {
        attribute found = {.name = *name};
        if (!hdf5_read_attribute(file, id, &found))
            return false;
        if (found.text)
            set->references = array_file_print(&file->base, "%s %s", found.text, set->references);
    }
    return set->references != NULL;
}

static bool read_set(walk *self, hid_t id, const char *path, bool is_alias)
{
    hsize_t size[H5S_MAX_RANK], limit[H5S_MAX_RANK];
    hid_t space = H5Dget_space(id);
    int rank = H5Sget_simple_extent_dims(space, size, limit);
    bool is_null = H5Sget_simple_extent_type(space) == H5S_NULL;
    H5Sclose(space);
    hdf5_set *set = rank < 0 ? NULL : add_set(self, path, (size_t)rank);
    if (!set)
        return false;
    if (is_null)
        set->unreadable = "a data set without a shape";
    for (int a = 0; a < rank; a++) {
        set->axis[a].stored = size[a];
        if (size[a] > limit[a])
            set->unreadable = "damaged: it is larger than its own limit";
    }
    set->is_alias = is_alias;
    set->is_unlimited = rank && limit[0] == H5S_UNLIMITED;
    set->type = H5Dget_type(id);
    return set->type >= 0 && read_axes(self, id, set) && read_references(self->file, id, set);
}

static bool add_dead_link(walk *self, const char *path)
{
    hdf5_forget_errors();
    hdf5_set *set = add_set(self, path, 0);
    if (!set)
        return false;
    set->unreadable = "a link to another file, or to nothing";
    set->is_alias = true;
    return true;
}

/* The library visits each group once, so cycles end. It does not descend through soft links. */
static herr_t visit(hid_t root, const char *path, const H5L_info_t *link, void *context)
{
    walk *self = context;
    bool is_alias = link->type != H5L_TYPE_HARD, well;
    hid_t id = H5Oopen(root, path, self->access);
    if (id < 0) {
        well = is_alias && add_dead_link(self, path);
    } else {
        well = H5Iget_type(id) != H5I_DATASET || read_set(self, id, path, is_alias);
        H5Oclose(id);
    }
    if (!well)
        self->wrong = hdf5_failure(path);
    return !well;
}

/* Another file could change without the job noticing. */
static herr_t stay_in_file(const char *file, const char *group, const char *other_file, const char *object,
                           unsigned *flags, hid_t access, void *context)
{
    return -1;
}

static hdf5_set *find_scale(const walk *self, const hdf5_axis *axis)
{
    if (!axis->reference && axis->dimension < 0)
        return NULL;
    for (hdf5_set *scale = self->scales; scale; scale = scale->next_scale)
        if (axis->reference ? scale->reference == axis->reference : scale->dimension == axis->dimension)
            return scale;
    return NULL;
}

static void attach_scales(const walk *self, hdf5_set *set)
{
    for (hdf5_axis *axis = set->axis; axis < set->axis + set->rank; axis++) {
        hdf5_set *scale = find_scale(self, axis);
        if (!scale)
            continue;
        if (self->file->is_netcdf && scale->is_unlimited)
            scale->size = most(scale->size, axis->stored);
        else if (scale->size != axis->stored) /* such as the edges of bins */
            continue;
        axis->scale = scale;
    }
}

/* NetCDF keeps the order in which variables were defined, and ncdump shows them so. */
static H5_index_t order_of(hid_t file)
{
    unsigned flags = 0;
    hid_t root = H5Gopen2(file, "/", H5P_DEFAULT), properties = H5Gget_create_plist(root);
    H5Pget_link_creation_order(properties, &flags);
    H5Pclose(properties);
    H5Gclose(root);
    return flags & H5P_CRT_ORDER_TRACKED ? H5_INDEX_CRT_ORDER : H5_INDEX_NAME;
}

const char *hdf5_list(hdf5_file *self)
{
    htri_t has_version = H5Aexists(self->id, "_NCProperties"),
           is_classic = H5Aexists(self->id, "_nc3_strict");
    if (has_version < 0 || is_classic < 0)
        return hdf5_failure(NULL);
    self->is_netcdf = has_version || is_classic;
    walk all = {.file = self, .end = &self->sets, .access = H5Pcreate(H5P_LINK_ACCESS)};
    if (H5Pset_elink_cb(all.access, stay_in_file, NULL) < 0 ||
        H5Lvisit(self->id, order_of(self->id), H5_ITER_INC, visit, &all) < 0)
        all.wrong = hdf5_failure(NULL);
    H5Pclose(all.access);
    for (hdf5_set *set = self->sets; set && !all.wrong; set = set->next)
        attach_scales(&all, set);
    for (const hdf5_set *set = self->sets; set && !all.wrong; set = set->next)
        if (!set->has_no_values)
            all.wrong = hdf5_add_arrays(self, set);
    if (!all.wrong)
        all.wrong = array_file_index(&self->base);
    for (size_t i = 0; i < self->base.count && !all.wrong; i++) {
        const hdf5_source *source = self->base.arrays[i]->source;
        conventions_mark_auxiliary(&self->base, self->base.arrays[i], source->set->references);
    }
    return all.wrong;
}

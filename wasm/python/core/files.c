/* A read-only file system, so that imports, open and importlib.resources work as usual. The linker puts each __wrap_
 * function in the place of the C library's. Files stay in the data segment that package python adds, so only open
 * files take an instance's memory.
 *
 * The segment is a segment_header, and for each file a file_header, its path with a zero byte, and its content. The
 * files of a directory are adjacent. The script is the last file. */
#include "files.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include <zlib.h>

void wasmill_script(void *where, uint32_t offset, uint32_t size); /* see package interpreter */

typedef struct {
    uint32_t imports, size;
} segment_header;

typedef struct {
    uint32_t size, stored; /* they differ if the content is compressed */
    uint32_t path_size;
} file_header;

typedef struct file {
    struct file *next;
    file_header header;
    uint32_t offset;
    char path[];
} file;

uint32_t script_imports;
static file *files;

const char *files_open(void) {
    segment_header segment;
    wasmill_script(&segment, 0, sizeof segment);
    script_imports = segment.imports;
    file *f = NULL;
    for (uint32_t at = sizeof segment; at < segment.size; at = f->offset + f->header.stored) {
        file_header header;
        wasmill_script(&header, at, sizeof header);
        f = malloc(sizeof *f + header.path_size);
        *f = (file){files, header, at + sizeof header + header.path_size};
        wasmill_script(f->path, at + sizeof header, header.path_size);
        files = f;
    }
    return f->path;
}

static int fail(int error) { return errno = error, -1; }

/* A place is a file or a directory. Its path is absolute and has no slash at its end, so that of the root is empty. */
typedef struct {
    const file *file; /* for a directory, the first file below it */
    bool is_directory;
    size_t length;
    char path[PATH_MAX];
} place;

static bool is_below(const file *f, const place *p) {
    return strncmp(f->path, p->path, p->length) == 0 && f->path[p->length] == '/';
}

/* find resolves a path. The working directory is the root. */
static int find(const char *path, place *p) {
    if (strlen(path) >= sizeof p->path - 1) return fail(ENAMETOOLONG);
    if (*path == 0) return fail(ENOENT);
    p->length = 0;
    for (size_t n; *(path += strspn(path, "/")) != 0; path += n) {
        n = strcspn(path, "/");
        if (n == 2 && path[0] == '.' && path[1] == '.') {
            while (p->length > 0 && p->path[--p->length] != '/');
        } else if (n != 1 || path[0] != '.') {
            p->path[p->length++] = '/';
            memcpy(p->path + p->length, path, n);
            p->length += n;
        }
    }
    p->path[p->length] = 0;
    for (const file *f = files; f != NULL; f = f->next) {
        if (f->header.path_size <= p->length) continue;
        char end = f->path[p->length];
        if ((end != 0 && end != '/') || memcmp(f->path, p->path, p->length) != 0) continue;
        p->file = f;
        p->is_directory = end == '/';
        return 0;
    }
    return fail(ENOENT);
}

static int describe(const file *f, bool is_directory, struct stat *s) {
    *s = (struct stat){.st_mode = S_IFREG | 0444, .st_nlink = 1, .st_ino = f->offset, .st_size = f->header.size};
    if (is_directory) *s = (struct stat){.st_mode = S_IFDIR | 0555, .st_nlink = 1};
    return 0;
}

int __wrap_stat(const char *path, struct stat *s) {
    place p;
    return find(path, &p) < 0 ? -1 : describe(p.file, p.is_directory, s);
}

int __wrap_lstat(const char *path, struct stat *s) { return __wrap_stat(path, s); }

int __wrap_access(const char *path, int mode) {
    place p;
    return mode & W_OK ? fail(EROFS) : find(path, &p);
}

/* ---- Open files ----------------------------------------------------------------------- */

enum { FIRST_DESCRIPTOR = 3, MAX_OPEN = 256 };

typedef struct {
    const file *file;
    uint8_t *inflated; /* the content of a compressed file */
    off_t position;
} open_file;

static open_file open_files[MAX_OPEN];

/* opened returns NULL for the standard streams, which belong to the broker, and for invalid descriptors. */
static open_file *opened(int fd) {
    unsigned i = (unsigned)fd - FIRST_DESCRIPTOR;
    return i < MAX_OPEN && open_files[i].file != NULL ? &open_files[i] : NULL;
}

static uint8_t *inflate_file(const file *f) {
    uLongf size = f->header.size;
    uint8_t *stored = malloc(f->header.stored), *content = malloc(size);
    wasmill_script(stored, f->offset, f->header.stored);
    if (uncompress(content, &size, stored, f->header.stored) != Z_OK) abort();
    free(stored);
    return content;
}

int __wrap_open(const char *path, int flags, ...) {
    place p;
    if (flags & (O_WRONLY | O_CREAT | O_TRUNC)) return fail(EROFS);
    if (find(path, &p) < 0) return -1;
    if (p.is_directory) return fail(EISDIR);
    for (int i = 0; i < MAX_OPEN; i++) {
        if (open_files[i].file != NULL) continue;
        open_files[i] = (open_file){p.file, p.file->header.stored == p.file->header.size ? NULL : inflate_file(p.file), 0};
        return FIRST_DESCRIPTOR + i;
    }
    return fail(EMFILE);
}

int __real_close(int fd);
int __wrap_close(int fd) {
    open_file *o = opened(fd);
    if (o == NULL) return __real_close(fd);
    free(o->inflated);
    o->file = NULL;
    return 0;
}

ssize_t __real_read(int fd, void *to, size_t n);
ssize_t __wrap_read(int fd, void *to, size_t n) {
    open_file *o = opened(fd);
    if (o == NULL) return __real_read(fd, to, n);
    off_t left = o->file->header.size - o->position;
    if (left <= 0) return 0;
    if (n > left) n = (size_t)left;
    if (o->inflated != NULL)
        memcpy(to, o->inflated + o->position, n);
    else
        wasmill_script(to, o->file->offset + (uint32_t)o->position, n);
    o->position += n;
    return (ssize_t)n;
}

off_t __wrap_lseek(int fd, off_t offset, int whence) {
    open_file *o = opened(fd);
    if (o == NULL) return fail(ESPIPE);
    off_t from = whence == SEEK_CUR ? o->position : whence == SEEK_END ? o->file->header.size : 0;
    if (__builtin_add_overflow(from, offset, &offset) || offset < 0) return fail(EINVAL);
    return o->position = offset;
}

off_t __wrap___wasilibc_tell(int fd) { return __wrap_lseek(fd, 0, SEEK_CUR); }

int __real_fstat(int fd, struct stat *s);
int __wrap_fstat(int fd, struct stat *s) {
    open_file *o = opened(fd);
    return o == NULL ? __real_fstat(fd, s) : describe(o->file, false, s);
}

/* ---- Directories ---------------------------------------------------------------------- */

struct _DIR {
    place place; /* its file is the next one to look at */
    alignas(struct dirent) char entry[sizeof(struct dirent) + PATH_MAX];
};

DIR *__wrap_opendir(const char *path) {
    DIR *d = calloc(1, sizeof *d);
    if (find(path, &d->place) == 0 && (d->place.is_directory || fail(ENOTDIR) == 0)) return d;
    free(d);
    return NULL;
}

struct dirent *__wrap_readdir(DIR *d) {
    struct dirent *entry = (struct dirent *)d->entry;
    for (const file *f; (f = d->place.file) != NULL;) {
        d->place.file = f->next;
        if (!is_below(f, &d->place)) continue;
        const char *name = f->path + d->place.length + 1;
        size_t n = strcspn(name, "/");
        if (n >= PATH_MAX || (strncmp(entry->d_name, name, n) == 0 && entry->d_name[n] == 0)) continue;
        entry->d_type = name[n] == 0 ? DT_REG : DT_DIR;
        memcpy(entry->d_name, name, n);
        entry->d_name[n] = 0;
        return entry;
    }
    return NULL;
}

int __wrap_closedir(DIR *d) { return free(d), 0; }

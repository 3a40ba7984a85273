# Prints what a container sees, one fact per line, as KEY, a tab, and VALUE.
# Each argument is NAME:PORT, a host name to resolve and to connect to.
use strict;
use warnings;
use Cwd;
use IO::Socket::INET;
use POSIX ();

# The modification time of every generated file.
my $original_time = shift;

sub fact {
    my ($key, $value) = @_;
    $value =~ s/([^ -~])/sprintf '\\x%02x', ord $1/ge;
    print "$key\t$value\n";
}

sub slurp {
    open my $file, '<', $_[0] or return "error: $!";
    local $/;
    return scalar(<$file>) // '';
}

sub walk {
    my ($path) = @_;
    my @stat = lstat $path or return;
    my ($is_link, $is_directory, $is_file) = (-l _, -d _, -f _);
    fact "owner $path", "$stat[4]:$stat[5]";
    return fact "content $path", 'link to ' . readlink $path if $is_link;
    fact "mode $path", sprintf '%o', $stat[2];
    fact "writable $path", POSIX::access($path, POSIX::W_OK) ? 'yes' : 'no';
    fact "content $path", slurp($path) if $is_file;
    # Under Compose, the times in an image depend on the build cache.
    fact "time $path", $stat[9] == $original_time ? 'original' : 'new' if $is_file && $path !~ m{^/built};
    return if !$is_directory;
    opendir my $directory, $path or return fact "content $path", "error: $!";
    walk("$path/$_") for grep { !/^\.\.?$/ } readdir $directory;
}

sub reach {
    my ($name, $port) = @_;
    my $address = gethostbyname $name or return 'unknown';
    # A server that has just started may not listen yet.
    for (1 .. 40) {
        return 'reachable' if IO::Socket::INET->new(PeerAddr => inet_ntoa($address), PeerPort => $port, Timeout => 3);
        last if !$!{ECONNREFUSED};
        select undef, undef, undef, 0.05;
    }
    return 'resolves';
}

fact "env $_", $ENV{$_} for keys %ENV;
fact 'directory', getcwd;
for (split /\n/, slurp('/proc/self/status')) {
    fact "process $1", $2 if /^(Uid|Gid|Groups|Umask|Cap\w+|NoNewPrivs|Seccomp|Cpus_allowed_list):\s*(.*)/;
}
for (split /\n/, slurp('/proc/self/limits')) {
    fact "limit $1", "$2 $3" if /^(Max .*?) {2,}(\w+) +(\w+)/;
}
fact "sysctl $_", slurp("/proc/sys/$_") for qw(kernel/hostname kernel/domainname kernel/msgmax net/core/somaxconn);
fact 'oom score', slurp('/proc/self/oom_score_adj');
fact 'resolver', join ';', grep { /^\w/ } split /\n/, slurp('/etc/resolv.conf');
fact 'interfaces', scalar(() = slurp('/proc/net/dev') =~ /\beth\d+:/g);
fact 'default route', slurp('/proc/net/route') =~ /^\S+\t00000000\t/m ? 'yes' : 'no';
for (split /\n/, slurp('/proc/self/mountinfo')) {
    my ($path, $options) = (split / /)[4, 5];
    next if $path =~ m{^/(proc|sys)/};
    fact "mount $path", join ',', $options =~ /\b(r[ow]|noexec)\b/g;
    fact "options $path", join ',', $options =~ /\b(nosuid|nodev)\b/g;
}
walk($_) for qw(/m /built /run/secrets /dev/shm /dev/sink);
for (@ARGV) {
    my ($name, $port) = split /:/;
    fact "host $name", reach($name, $port);
}

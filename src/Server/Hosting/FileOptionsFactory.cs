using Coordination.Server.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;

namespace Coordination.Server.Hosting;

/// <summary>
/// Creates a hosted server's options from a <c>zoo.cfg</c>. The application's settings take the place of the command line, so that a
/// member reads its id and its member list from the data directory that it will use.
/// </summary>
internal sealed class FileOptionsFactory(string path, IServiceProvider services) : IOptionsFactory<CoordinationServerOptions>
{
    public CoordinationServerOptions Create(string name)
    {
        string file = Directory.Exists(path) ? Path.Combine(path, "zoo.cfg") : path;
        ServerConfiguration read = ServerConfiguration.Read(file, [], Environment.GetEnvironmentVariables(), options =>
        {
            new Overrides(options, services).Create(name);

            // Ignoring them could leave each member running as a standalone server.
            if (options.Ensemble.Servers.Count > 0 || options.Ensemble.MyId is not null)
            {
                throw new ServerConfigurationException(
                    $"{file}: the application also sets members or myid. List the members in this file, and write the id to myid in dataDir");
            }
        });
        read.Options.Warnings.AddRange(read.Warnings);
        return read.Options;
    }

    private sealed class Overrides(CoordinationServerOptions options, IServiceProvider services) : OptionsFactory<CoordinationServerOptions>(
        services.GetServices<IConfigureOptions<CoordinationServerOptions>>(),
        services.GetServices<IPostConfigureOptions<CoordinationServerOptions>>(),
        services.GetServices<IValidateOptions<CoordinationServerOptions>>())
    {
        protected override CoordinationServerOptions CreateInstance(string name) => options;
    }
}

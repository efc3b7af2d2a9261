using System.Text;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Configuration.Json;

namespace Coordination.Recipes.Tests;

/// <summary>A source of a type that the library does not know. Its provider can load only once.</summary>
internal sealed class Vault(string json) : IConfigurationSource
{
    public int Builds { get; private set; }

    public Action? OnBuild { get; set; }

    public IConfigurationProvider Build(IConfigurationBuilder builder)
    {
        Builds++;
        OnBuild?.Invoke();
        return new JsonStreamConfigurationSource { Stream = new MemoryStream(Encoding.UTF8.GetBytes(json)) }.Build(builder);
    }
}

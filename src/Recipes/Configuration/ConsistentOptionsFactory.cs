using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Options;

namespace Coordination.Recipes;

/// <summary>Binds each options object from a single snapshot, so that a reload during binding cannot mix old and new values.</summary>
internal sealed class ConsistentOptionsFactory<[DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicParameterlessConstructor)] TOptions>(
    IEnumerable<IConfigureOptions<TOptions>> setups,
    IEnumerable<IPostConfigureOptions<TOptions>> postConfigures,
    IEnumerable<IValidateOptions<TOptions>> validations) : IOptionsFactory<TOptions>
    where TOptions : class
{
    private readonly OptionsFactory<TOptions> _inner = new(setups, postConfigures, validations);

    public TOptions Create(string name)
    {
        using (var first = new SnapshotScope())
        {
            TOptions options = _inner.Create(name);
            if (first.IsLatest)
                return options;
        }

        // A newer snapshot arrived during binding. Retry only once, because a frequently written key could make a loop run forever.
        using var second = new SnapshotScope();
        return _inner.Create(name);
    }
}

using System.CommandLine;

namespace Coordination.Cli.Settings;

internal sealed class MixedShapeOption : Option<bool>
{
    public MixedShapeOption(Option<bool> replaceShape)
        : base("--allow-mixed-shape")
    {
        Description = "Let a key have both a value and children, although most libraries ignore one of the two.";
        Arity = ArgumentArity.Zero;
        Validators.Add(result =>
        {
            if (!result.Implicit && result.GetResult(replaceShape) is { Implicit: false })
                result.AddError($"{Name} cannot be combined with {replaceShape.Name}.");
        });
    }
}
